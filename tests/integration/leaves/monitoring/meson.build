foreach name : ['pages', 'system', 'tracing']
  test('leaf-' + name, python3, args: pytest + [files('test_leaf_' + name + '.py')],
    suite: 'integration')
endforeach

if is_variable('martlet_server')
  test('leaf-routing', python3,
    args: pytest + files('test_cluster_exports.py', 'test_link_groups.py',
      'test_link_routing.py', 'test_link_overload.py'),
    suite: 'integration')
  test('leaf-topologies', python3, args: pytest + files('test_topologies.py'), suite: 'integration')
endif

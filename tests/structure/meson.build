# Checks of the tree itself: layers, includes, citations, lengths. That each header compiles alone, tools/tidy checks.
test('layers', python3, args: files('../../tools/check_layers.py'), suite: 'structure')
test('layers_check_works', python3, args: files('check_layers_test.py'), suite: 'structure')
test('includes', python3, args: files('check_includes.py'), suite: 'structure')
test('citations', python3, args: files('check_citations.py'), suite: 'structure')
test('citations_check_works', python3, args: files('check_citations_test.py'), suite: 'structure')
test('links', python3, args: files('check_links.py'), suite: 'structure')
test('links_check_works', python3, args: pytest + files('test_link_check.py'), suite: 'structure')
test('note_long_files', python3, args: files('note_long_files.py'), suite: 'structure')
test('test_runner_works', python3, args: files('test_runner_test.py'), suite: 'structure',
  timeout: 300)

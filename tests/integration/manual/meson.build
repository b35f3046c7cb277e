# The tutorials, the production file, the demo and the generator of the results page.
# They add nothing under a sanitizer.
if sanitizer == 'none' and get_option('companion')
  foreach suite, cases : {'integration': 'not (reference or mqtt or go_client or offloading)',
                          'interop': 'reference or mqtt or go_client or offloading'}
    test('manual-' + suite, python3,
      args: pytest + ['--martlet', martlet_cli, '-k', cases,
                      files('test_production_example.py', 'test_results_page.py', 'test_tutorials.py')],
      env: has_replication ? {} : {'MARTLET_WITHOUT_REPLICATION': '1'},
      suite: suite)
  endforeach
endif

# Tests of src/monitor; sources by hand, in alphabetical order.
test('monitor', executable('monitor_test',
  ['connz_test.cpp',
   'endpoints_test.cpp',
   'leafz_test.cpp',
   'metrics_test.cpp',
   'pages_test.cpp',
   'query_test.cpp',
   'routez_test.cpp',
   'subsz_test.cpp',
   'system_requests_test.cpp'],
  dependencies: [tests_precompiled_dep, monitor_dep, gtest_dep],
  override_options: test_options),
  suite: 'unit', protocol: 'gtest')

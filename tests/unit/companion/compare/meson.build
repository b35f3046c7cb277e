# Tests of src/companion/compare; sources by hand, in alphabetical order.
test('compare', executable('compare_test',
  ['collect_test.cpp',
   'command_test.cpp',
   'compare_test.cpp',
   'disturbance_test.cpp',
   'placement_test.cpp',
   'schedule_test.cpp',
   'server_process_test.cpp',
   'suite_test.cpp'],
  dependencies: [tests_precompiled_dep, compare_dep, gtest_dep],
  override_options: test_options),
  suite: 'unit', protocol: 'gtest')

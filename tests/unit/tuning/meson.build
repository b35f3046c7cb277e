# Tests of src/tuning; sources by hand, in alphabetical order.
test('tuning', executable('tuning_test',
  ['machine_test.cpp',
   'plan_test.cpp',
   'report_test.cpp'],
  dependencies: [tests_precompiled_dep, server_dep, gtest_dep],
  override_options: test_options),
  suite: 'unit', protocol: 'gtest')

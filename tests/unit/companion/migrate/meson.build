# Tests of src/companion/migrate; sources by hand, in alphabetical order.
test('migrate', executable('migrate_test',
  ['admission_test.cpp',
   'answers_test.cpp',
   'comparison_test.cpp',
   'consumer_plan_test.cpp',
   'stream_plan_test.cpp'],
  dependencies: [tests_precompiled_dep, migrate_dep, gtest_dep, gmock_dep],
  override_options: test_options),
  suite: 'unit', protocol: 'gtest')

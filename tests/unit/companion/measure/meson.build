# Tests of src/companion/measure; sources by hand, in alphabetical order.
test('measure', executable('measure_test',
  ['histogram_test.cpp',
   'machine_test.cpp',
   'process_test.cpp',
   'statistics_test.cpp'],
  dependencies: [tests_precompiled_dep, measure_dep, gtest_dep],
  override_options: test_options),
  suite: 'unit', protocol: 'gtest')

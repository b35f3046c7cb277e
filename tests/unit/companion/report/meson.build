# Tests of src/companion/report; sources by hand, in alphabetical order.
test('report', executable('report_test',
  ['axis_test.cpp',
   'comparison_test.cpp',
   'data_test.cpp',
   'html_test.cpp',
   'number_test.cpp',
   'text_test.cpp'],
  dependencies: [tests_precompiled_dep, report_dep, gtest_dep, gmock_dep],
  override_options: test_options),
  suite: 'unit', protocol: 'gtest')

# Tests of src/http; sources by hand, in alphabetical order.
test('http', executable('http_test',
  ['request_test.cpp',
   'response_test.cpp'],
  dependencies: [tests_precompiled_dep, http_dep, gtest_dep],
  override_options: test_options),
  suite: 'unit', protocol: 'gtest')

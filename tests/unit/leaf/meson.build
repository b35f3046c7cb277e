# Tests of src/leaf; sources by hand, in alphabetical order.
test('leaf', executable('leaf_test',
  ['accepted_links_test.cpp',
   'credentials_test.cpp',
   'gateway_replies_test.cpp',
   'remotes_test.cpp'],
  dependencies: [tests_precompiled_dep, leaf_dep, gtest_dep],
  override_options: test_options),
  suite: 'unit', protocol: 'gtest')

# Tests of src/resolver; sources by hand, in alphabetical order.
test('resolver', executable('resolver_test',
  ['account_jwt_test.cpp',
   'first_exchange_test.cpp',
   'store_test.cpp'],
  dependencies: [tests_precompiled_dep, resolver_dep, gtest_dep],
  override_options: test_options),
  suite: 'unit', protocol: 'gtest')

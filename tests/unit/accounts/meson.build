test('account-catalog', executable('accounts_test', 'catalog_test.cpp', 'link_test.cpp',
  dependencies: [tests_precompiled_dep, accounts_dep, gtest_dep],
  override_options: test_options),
  suite: 'unit', protocol: 'gtest')

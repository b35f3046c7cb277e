# Tests of src/config; sources by hand, in alphabetical order.
test('config', executable('config_test',
  ['config_test.cpp',
   'leaf_keys_test.cpp',
   'lexer_test.cpp',
   'parser_test.cpp',
   'plan_test.cpp',
   'system_environment_test.cpp',
   'transform_test.cpp',
   'tuning_keys_test.cpp',
   'unix_socket_keys_test.cpp'],
  dependencies: [tests_precompiled_dep, config_dep, gtest_dep],
  override_options: test_options),
  suite: 'unit', protocol: 'gtest')

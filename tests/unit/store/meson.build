# Tests of src/store; sources by hand, in alphabetical order.
test('store', executable('store_test',
  ['crash_test.cpp',
   'encoding_test.cpp',
   'file_cache_test.cpp',
   'log_search_test.cpp',
   'log_transfer_test.cpp',
   'message_log_test.cpp',
   'partial_commit_test.cpp',
   'savepoint_test.cpp',
   'store_key_test.cpp'],
  dependencies: [tests_precompiled_dep, store_dep, gtest_dep],
  override_options: test_options),
  suite: 'unit', protocol: 'gtest')

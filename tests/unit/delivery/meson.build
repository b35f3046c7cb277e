# Tests of src/delivery; sources by hand, in alphabetical order.
test('delivery', executable('delivery_test',
  ['carried_accounts_test.cpp',
   'chunk_pool_test.cpp',
   'message_writer_test.cpp',
   'outbound_test.cpp',
   'output_budget_test.cpp',
   'output_pace_test.cpp',
   'protocol_trace_test.cpp',
   'queue_draw_test.cpp',
   'shard_messages_test.cpp'],
  dependencies: [tests_precompiled_dep, delivery_dep, gtest_dep],
  override_options: test_options),
  suite: 'unit', protocol: 'gtest')

# Tests of src/jetstream/replication; sources by hand, in alphabetical order.
replication_test = executable('replication_test',
  ['availability_test.cpp',
   'clients.cpp',
   'cluster_world.cpp',
   'cold_blocks_test.cpp',
   'decisions_test.cpp',
   'dropped_publishes_test.cpp',
   'erasure_test.cpp',
   'lost_stores_test.cpp',
   'message_ids_test.cpp',
   'payload_test.cpp',
   'pipeline_test.cpp',
   'receipts_test.cpp',
   'recorded_requests_test.cpp',
   'repair_test.cpp',
   'request_table_test.cpp',
   'scenarios_test.cpp',
   'sequence_reservation_test.cpp',
   'shards_test.cpp',
   'simulation_test.cpp',
   'store_replacement_test.cpp',
   'transfer_test.cpp',
   'unsynced_test.cpp',
   'waiting_pulls_test.cpp',
   'work_queue_test.cpp'],
  include_directories: include_directories('../../store'),
  dependencies: [tests_precompiled_dep, jetstream_dep, gtest_dep, gmock_dep],
  override_options: test_options)
# In three groups, because a third of all cases does not end in time under a sanitizer. The last group takes the rest.
request_cases = 'Receipts.*:RecordedRequests.*:RequestTable.*'
scenario_cases = 'Scenario*:EachLoss/*:Repair.*'
foreach name, cases : {'replication-requests': request_cases, 'replication-scenarios': scenario_cases,
                       'replication': '-' + request_cases + ':' + scenario_cases}
  test(name, replication_test, args: '--gtest_filter=' + cases, suite: ['unit', 'heavy'], protocol: 'gtest')
endforeach
test('long-replication', replication_test, args: '--gtest_filter=Simulation.Loses*',
  env: {'MARTLET_SEEDS': '100000'}, suite: 'long', protocol: 'gtest', timeout: 14400)
test('long-work-queue', replication_test, args: '--gtest_filter=WorkQueue.*',
  env: {'MARTLET_SEEDS': '10000'}, suite: 'long', protocol: 'gtest', timeout: 3600)

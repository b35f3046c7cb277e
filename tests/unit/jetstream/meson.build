# Tests of src/jetstream; sources by hand, in alphabetical order.
jetstream_test = executable('jetstream_test',
  ['backup_test.cpp',
   'counter_test.cpp',
   'durability_test.cpp',
   'golden.cpp',
   'promises_test.cpp',
   'pull_delivery_test.cpp',
   'removal_test.cpp',
   'schedule_test.cpp',
   'sources_test.cpp',
   'store_import_test.cpp'],
  include_directories: include_directories('../store'),
  link_with: test_data_lib,
  dependencies: [tests_precompiled_dep, jetstream_dep, gtest_dep],
  override_options: test_options)
test('jetstream', jetstream_test, suite: 'unit', protocol: 'gtest', timeout: 300)
test('long-promises', jetstream_test, args: '--gtest_filter=Promises.*',
  env: {'MARTLET_SEED': '1', 'MARTLET_CRASHES': '1000000', 'MARTLET_SECTORS': '12'},
  suite: 'long', protocol: 'gtest', timeout: 3600)

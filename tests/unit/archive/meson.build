# Tests of src/archive; sources by hand, in alphabetical order. What nats-server has written is read
# by those of src/jetstream.
test('archive', executable('archive_test',
  ['archive_reader_test.cpp',
   'consumer_state_test.cpp',
   'highway_hash_test.cpp',
   'sources_state_test.cpp',
   'stream_state_test.cpp',
   'tar_reader_test.cpp'],
  dependencies: [tests_precompiled_dep, archive_dep, extras_dep, gtest_dep],
  override_options: test_options),
  suite: 'unit', protocol: 'gtest')

# Tests of src/mqtt; sources by hand, in alphabetical order.
test('mqtt', executable('mqtt_test',
  ['codec_test.cpp',
   'headers_test.cpp',
   'packet_reader_test.cpp',
   'repeated_publishes_test.cpp',
   'session_log_test.cpp',
   'session_record_test.cpp',
   'stream_api_test.cpp',
   'topic_test.cpp',
   'write_order_test.cpp'],
  dependencies: [tests_precompiled_dep, mqtt_dep, subject_dep, gtest_dep],
  override_options: test_options),
  suite: 'unit', protocol: 'gtest')

# Tests of src/companion/cli; sources by hand, in alphabetical order.
test('cli', executable('cli_test',
  ['bench_flags_test.cpp',
   'body_template_test.cpp',
   'connection_flags_test.cpp',
   'dump_test.cpp',
   'indented_json_test.cpp',
   'jetstream_text_test.cpp',
   'text_test.cpp'],
  dependencies: [tests_precompiled_dep, cli_dep, gtest_dep, gmock_dep],
  override_options: test_options),
  suite: 'unit', protocol: 'gtest')

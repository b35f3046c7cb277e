# Tests of src/s2; sources by hand, in alphabetical order.
test('s2', executable('s2_test',
  ['block_test.cpp',
   'crc32c_test.cpp',
   'golden_test.cpp',
   'reader_test.cpp',
   'writer_test.cpp'],
  link_with: test_data_lib,
  dependencies: [tests_precompiled_dep, s2_dep, gtest_dep],
  override_options: test_options),
  suite: 'unit', protocol: 'gtest')

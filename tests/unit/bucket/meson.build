# Tests of src/bucket.
test('bucket', executable('bucket_test', 'bucket_test.cpp',
  dependencies: [tests_precompiled_dep, bucket_dep, gtest_dep],
  override_options: test_options),
  suite: 'unit', protocol: 'gtest')

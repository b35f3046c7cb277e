# Tests of src/io; sources by hand, in alphabetical order.
# A loop for the tests of those who use one.
fake_kernel_dep = declare_dependency(
  link_with: static_library('fake_kernel', 'fake_kernel.cpp', dependencies: [io_dep, gtest_dep],
    override_options: test_options),
  include_directories: include_directories('.'))

io_test = executable('io_test',
  'create_test.cpp',
  'helper_threads_test.cpp',
  'fake_kernel_test.cpp',
  'loop_test.cpp',
  'pressure_test.cpp',
  'trim_test.cpp',
  'turn_test.cpp',
  'wake_test.cpp',
  dependencies: [tests_precompiled_dep, io_dep, fake_kernel_dep, gtest_dep],
  override_options: test_options)
test('io', io_test, suite: 'unit', protocol: 'gtest')

# These tests see only the public headers and the shared library.
test('embedding', executable('embedding_test',
  ['failing_allocator.cpp',
   'host_test.cpp',
   'server_test.cpp'],
  include_directories: public_inc,
  link_with: martlet_lib,
  dependencies: [tests_precompiled_dep, gtest_dep, gmock_dep, threads_dep],
  override_options: test_options),
  suite: 'integration', protocol: 'gtest')

# For clang-tidy and editors; the test below builds it as a user would.
executable('embedding-example', 'example.cpp',
  include_directories: public_inc, link_with: martlet_lib, build_by_default: false)

# A library with a sanitizer loads only into programs that have it, too.
if get_option('b_sanitize') == 'none'
  test('embedding-installed', python3,
    args: pytest + [files('test_installed.py')],
    depends: [martlet_lib, generated_pages] + (get_option('companion') ? [martlet_cli] : []),
    suite: 'integration')
  test('embedding-binary-interface', python3,
    args: pytest + [files('test_binary_interface.py')], depends: martlet_lib, suite: 'integration')
endif

foreach release : ['f2f6d95', 'e3d9b6d', '6ab6e6f', 'aa6dd9c8', '02657c40', 'a6e2d9c3']
  test('embedding-' + release, executable('program-' + release, 'program_' + release + '.cpp',
    include_directories: public_inc, link_with: martlet_lib, override_options: test_options),
    suite: 'integration')
endforeach

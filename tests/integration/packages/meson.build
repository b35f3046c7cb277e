# Scripts and installed files; a sanitizer's own system calls would not pass the filters.
if sanitizer == 'none'
  test('service-unit', python3,
    args: pytest + [files('test_service_unit.py')],
    suite: 'integration')
  test('package-sources', python3,
    args: pytest + [files('test_package_sources.py')] + (get_option('companion') ? ['--martlet', martlet_cli] : []),
    suite: 'integration')
  test('long-vector-paths', python3, args: pytest + [files('test_vector_paths.py')], suite: 'long')
  # The test builds it itself; this is for clang-tidy.
  executable('vector_paths', 'vector_paths.cpp', include_directories: src_inc, build_by_default: false)
  test('long-installations', python3,
    args: pytest + [files('test_installations.py')],
    suite: 'long', is_parallel: false, timeout: 3600)
endif

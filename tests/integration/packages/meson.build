# Scripts and installed files; a sanitizer's own system calls would not pass the filters.
if sanitizer == 'none'
  test('service-unit', python3,
    args: pytest + [files('test_service_unit.py')],
    suite: 'integration')
  test('package-sources', python3,
    args: pytest + [files('test_package_sources.py')] + (get_option('companion') ? ['--martlet', martlet_cli] : []),
    suite: 'integration')
  test('long-installations', python3,
    args: pytest + [files('test_installations.py')],
    suite: 'long', is_parallel: false, timeout: 3600)
endif

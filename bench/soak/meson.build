# A server under mixed load with churn for a long time; see README.md.
if get_option('companion')
  soak_lib = static_library('soak',
    'churn.cpp',
    'flow.cpp',
    'round.cpp',
    'watch.cpp',
    override_options: cold_options,
    dependencies: [precompiled_dep, compare_dep])
  soak_dep = declare_dependency(link_with: soak_lib, dependencies: [compare_dep])

  soak = executable('soak', 'main.cpp',
    dependencies: [soak_dep, cli11_dep, mimalloc_dep],
    override_options: ['optimization=0'])
endif

if get_option('companion') and get_option('tests')
  test('soak-watch', executable('soak_test', 'watch_test.cpp',
    dependencies: [tests_precompiled_dep, soak_dep, gtest_dep],
    override_options: test_options),
    suite: 'unit', protocol: 'gtest')

  # src/meson.build names the server's executable() so.
  if is_variable('martlet_server')
    # The two heavy cases share a program, so that they never run at once.
    foreach name, cases : {'soak': 'test_short_soak', 'soak-faults': 'not test_short_soak'}
      test(name, python3,
        args: pytest + ['--soak', soak, '--soak-share', sanitizer == 'none' ? '1' : '0.1', '--relay', faulty_relay,
                        '-k', cases, meson.project_source_root() / 'tests/integration/test_soak.py'],
        suite: 'integration', priority: 1)
    endforeach
  endif
endif

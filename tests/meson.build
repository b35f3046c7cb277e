gtest_dep = declare_dependency(dependencies: dependency('gtest', main: true, include_type: 'system'),
  include_directories: 'support')
gmock_dep = dependency('gmock', include_type: 'system')
python3 = find_program('../tools/python')

# New tests are written with pytest and the fixtures of conftest.py.
# pytest looks for that file only beside the first path, so one without tests comes before our options.
pytest = ['-m', 'pytest', '-q', files('server_process.py'), '--server', martlet_server]
sanitizer = get_option('b_sanitize')
# What a backend has to do with a test shows without threads.
if sanitizer == 'thread'
  pytest += ['--backends', 'io_uring']
endif
# For tests with many servers, which are slow under a sanitizer: each sanitizer takes one backend.
cluster_backends = {'none': ['io_uring', 'epoll'], 'thread': ['io_uring']}.get(sanitizer, ['epoll'])

# Assertions are not worth the optimizer's time; what they test is built as ever.
test_options = ['optimization=0', 'unity_size=32']
subdir('precompiled')

# Takes the place of a test that cannot be built here; what it needs follows. tools/test --strict fails it.
skipped_without = ['-c', 'import sys; print("needs", sys.argv[1], "when Meson configures the build"); sys.exit(77)']
if not has_replication
  test('replication', python3, args: [skipped_without, 'cargo, protoc and the option replication'],
    suite: ['integration', 'always'])
endif
foreach option : sanitizer == 'none' ? ['benchmarks', 'companion', 'pure_tests'] : []
  if not get_option(option)
    test(option, python3, args: [skipped_without, 'the option ' + option], suite: ['integration', 'always'])
  endif
endforeach

subdir('unit')
subdir('structure')
subdir('transcripts')
subdir('config_files')
subdir('integration')
if sanitizer == 'none'
  subdir('interop')
endif
if is_variable('martlet_lib')
  subdir('embedding')
endif
if get_option('pure_tests')
  subdir('fuzz')
  subdir('mesh_simulator')
endif
# It brings its own threads and heap, which a sanitizer cannot follow.
if sanitizer == 'none' and has_replication
  subdir('simulator')
endif

# `meson test` alone leaves out what needs other clients, a quiet machine or hours; tools/test runs these by name.
# Both allow a program five minutes.
add_test_setup('default', exclude_suites: ['fuzzing', 'interop', 'releases', 'timing', 'long'],
  timeout_multiplier: 10, is_default: true)

# What a message costs with many shards, counted without the scheduler; see README.md.
valgrind_dep = dependency('valgrind', required: false, include_type: 'system')
if not valgrind_dep.found() and get_option('tests')
  test('shard-counts', python3, args: [skipped_without, 'valgrind'], suite: 'integration')
endif
if not valgrind_dep.found() or not get_option('companion')
  subdir_done()
endif
valgrind_headers_dep = valgrind_dep.partial_dependency(compile_args: true)

lockstep = executable('lockstep',
  'lockstep_loop.cpp',
  'lockstep_mix.cpp',
  'lockstep_server.cpp',
  'main.cpp',
  # In the server's order, for the same copies of templates.
  link_whole: [delivery_lib, shard_lib],
  dependencies: [precompiled_dep, server_dep, load_dep, mimalloc_dep, valgrind_headers_dep],
  override_options: cold_options)

# Valgrind cannot run a sanitizer, and counts of other builds mean nothing.
if get_option('b_sanitize') != 'none' or get_option('optimization') != '3'
  subdir_done()
endif

valgrind_arch = valgrind_dep.get_variable('arch')
valgrind_platform = valgrind_dep.get_variable('platform')
sharing_tool = executable('sharing-' + valgrind_platform, 'sharing_tool.cpp',
  cpp_args: ['-DVGA_@0@=1'.format(valgrind_arch), '-DVGO_linux=1', '-DVGP_@0@_linux=1'.format(valgrind_arch),
             '-fno-exceptions', '-fno-stack-protector', '-fno-builtin', '-fno-pie'],
  link_args: ['-static', '-nodefaultlibs', '-nostartfiles', '-u', '_start',
              '-Wl,-Ttext-segment=' + valgrind_dep.get_variable('valt_load_address'),
              '-L' + valgrind_dep.get_variable('libdir') / 'valgrind',
              '-lcoregrind-' + valgrind_platform, '-lvex-' + valgrind_platform, '-lgcc',
              '-lgcc-sup-' + valgrind_platform],
  dependencies: valgrind_headers_dep,
  override_options: ['unity=off'])

if get_option('tests')
  test('shard-counts', python3,
    args: pytest + [files('../../tests/integration/test_shard_counts.py')],
    env: {'LOCKSTEP': lockstep.full_path()},
    depends: [lockstep, sharing_tool], suite: 'integration', priority: 1)
endif

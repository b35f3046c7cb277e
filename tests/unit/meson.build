# One program per folder of src/; each links only its folder and the layers below it.

# The only object that knows where the clone lies; all others can come from the compiler's cache.
test_data_lib = static_library('test_data', '../support/test_data.cpp',
  cpp_args: '-DUNIT_TESTS_DIRECTORY="' + meson.current_source_dir() + '"')

# With threads, for the thread sanitizer too.
subdir('base')
subdir('subject')
subdir('io')
subdir('shard')
subdir('control')
subdir('companion/load')

if get_option('pure_tests')
  subdir('json')
  subdir('proto')
  subdir('mqtt')
  subdir('bucket')
  subdir('s2')
  subdir('auth')
  subdir('accounts')
  subdir('resolver')
  subdir('cluster')
  subdir('leaf')
  subdir('gateway')
  subdir('config')
  subdir('http')
  subdir('transport')
  subdir('monitor')
  subdir('ops')
  subdir('server')
  subdir('tuning')
  subdir('delivery')
  subdir('session')
  subdir('store')
  subdir('raft')
  if has_replication
    subdir('jetstream/replication')
  endif
  subdir('archive')
  subdir('jetstream')
  subdir('companion/measure')
  subdir('companion/client')
  if get_option('companion')
    subdir('companion/report')
    subdir('companion/compare')
    subdir('companion/migrate')
    subdir('companion/redrive')
    subdir('companion/cli')
  endif
endif

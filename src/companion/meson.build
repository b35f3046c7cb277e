# The companion command, martlet: its client, its load generator, their reports.
subdir('measure')
subdir('client')
subdir('load')
if get_option('companion') or tests_with_asan
  subdir('doctor')
  subdir('tune')
  subdir('report')
  subdir('compare')
  subdir('migrate')
  subdir('redrive')
  subdir('rollout')
  subdir('cli')
endif

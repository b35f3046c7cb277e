# What -t says of configuration files, against the record of what the reference says.
# One thread does it all, which the thread sanitizer need not see. The address sanitizer takes every second
# case: each costs a start, and it also sees the parser in the unit tests and with the fuzz corpus.
if is_variable('martlet_server') and get_option('b_sanitize') != 'thread'
  test('config_files', python3,
    args: [files('check_config.py'), '--server', martlet_server, '--every', sanitizer == 'none' ? '1' : '2'],
    suite: 'integration')
endif

# Credentials, reloads and the key tables. The matrices start hundreds of servers, so sanitizers take a sample.
if is_variable('martlet_server') and get_option('companion')
  foreach name, sample : {'credential_matrix': '1/11', 'empty_values': '1/7', 'operator_files': '1/3',
                          'reload_every_key': '1/11', 'setting_effects': '1/1'}
    test(name, python3,
      args: pytest + ['--martlet', martlet_cli, '--part', sanitizer == 'none' ? '1/1' : sample,
                      files('test_' + name + '.py')],
      suite: ['integration'] + (name == 'reload_every_key' and sanitizer == 'none' ? ['heavy'] : []))
  endforeach
endif

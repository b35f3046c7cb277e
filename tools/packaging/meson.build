# What an installation has besides the programs. Man pages and completions are made from the tables
# of flags and keys.
generate = executable('generate', 'generate.cpp', dependencies: [precompiled_dep, config_dep, ops_dep],
  override_options: cold_options)

mandir = get_option('prefix') / get_option('mandir')
datadir = get_option('prefix') / get_option('datadir')
sysconfdir = get_option('prefix') / get_option('sysconfdir')
bindir = get_option('prefix') / get_option('bindir')
if get_option('prefix') == '/usr'
  sysconfdir = '/etc'
endif

generated_pages = []
foreach page, directory : {
  'martlet-server.1': mandir / 'man1',
  'martlet.conf.5': mandir / 'man5',
  'martlet-server.bash': datadir / 'bash-completion' / 'completions',
  '_martlet-server': datadir / 'zsh' / 'site-functions',
  'martlet-server.fish': datadir / 'fish' / 'vendor_completions.d',
}
  generated_pages += custom_target(page,
    output: page,
    command: [generate, page],
    capture: true,
    install: true,
    install_dir: directory)
endforeach

service = configure_file(
  input: 'martlet-server.service.in',
  output: 'martlet-server.service',
  configuration: {'bindir': bindir, 'sysconfdir': sysconfdir},
  install: true,
  install_dir: get_option('prefix') / 'lib' / 'systemd' / 'system')
install_data('martlet.sysusers',
  rename: 'martlet.conf',
  install_dir: get_option('prefix') / 'lib' / 'sysusers.d')
install_data('martlet.conf', install_dir: sysconfdir / 'martlet')

# For scripts and unit files that name the other one.
if get_option('nats_server_alias')
  install_symlink('nats-server', pointing_to: 'martlet-server', install_dir: bindir)
endif

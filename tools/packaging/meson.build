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

generators = {'martlet-server': [generate]}
if get_option('companion')
  emulator = meson.is_cross_build() ? find_program('exe_wrapper') : []
  generators += {'martlet': [find_program('companion_pages.py'), emulator, martlet_cli]}
endif

generated_pages = []
foreach program, generator : generators
  pages = {
    program + '.1': mandir / 'man1',
    program + '.bash': datadir / 'bash-completion' / 'completions',
    '_' + program: datadir / 'zsh' / 'site-functions',
    program + '.fish': datadir / 'fish' / 'vendor_completions.d',
  }
  if program == 'martlet-server'
    pages += {'martlet.conf.5': mandir / 'man5'}
  endif
  foreach page, directory : pages
    generated_pages += custom_target(page,
      output: page,
      command: [generator, page],
      capture: true,
      install: true,
      install_dir: directory)
  endforeach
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
# install_data() would overwrite the user's configuration, and `ninja uninstall` would delete it.
meson.add_install_script('sh', '-c', '[ -e "$DESTDIR$1" ] || install -D -m 644 "$0" "$DESTDIR$1"',
  files('martlet.conf'), sysconfdir / 'martlet' / 'martlet.conf')

# For scripts and unit files that name the other one.
if get_option('nats_server_alias')
  install_symlink('nats-server', pointing_to: 'martlet-server', install_dir: bindir)
endif

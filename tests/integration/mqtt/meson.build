# MQTT, with a raw client.
if is_variable('martlet_server')
  mqtt_files = ['accounts', 'bad_input', 'leaves', 'logins', 'messages', 'ports', 'sessions', 'upgrades', 'version_5']
  if has_replication
    mqtt_files += 'clusters'
  endif
  foreach name : mqtt_files
    test('mqtt-' + name.replace('_', '-'), python3, suite: 'integration',
      args: pytest + ['--backends', ','.join(cluster_backends), files('test_' + name + '.py')])
  endforeach
endif

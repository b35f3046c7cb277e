# MQTT, with a raw client.
if is_variable('martlet_server')
  mqtt_files = ['logins', 'messages', 'ports', 'sessions']
  foreach name : mqtt_files
    test('mqtt-' + name.replace('_', '-'), python3, suite: 'integration',
      args: pytest + ['--backends', ','.join(cluster_backends), files('test_' + name + '.py')])
  endforeach
endif

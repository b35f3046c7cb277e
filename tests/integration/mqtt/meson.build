# MQTT, with a raw client.
if is_variable('martlet_server')
  mqtt_pytest = pytest + ['--backends', ','.join(cluster_backends)]
  foreach name : ['accounts', 'bad_input', 'leaves', 'logins', 'messages', 'ports', 'sessions', 'upgrades', 'version_5']
    test('mqtt-' + name.replace('_', '-'), python3, suite: 'integration',
      args: mqtt_pytest + files('test_' + name + '.py'))
  endforeach
  foreach part : has_replication ? ['1', '2'] : []
    test('mqtt-clusters-' + part, python3, suite: 'integration', priority: 1,
      args: mqtt_pytest + ['--part', part + '/2', files('test_clusters.py')])
  endforeach
endif

# Upgrades in place.
test('upgrade_process', python3, args: pytest + files('test_upgrade_process.py'), suite: 'integration', timeout: 600)
test('upgrade_mesh', python3, args: pytest + files('test_upgraded_member.py'), suite: 'integration', timeout: 600)

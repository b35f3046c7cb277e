// Reads those values of the top level that need more than a conversion.
#pragma once

#include "config/reading.h"

namespace martlet::config {

void ReadMaxControlLine(const Entry& entry, Config& config);
void ReadMaxConnectLine(const Entry& entry, Config& config);
void ReadAlgorithms(const Entry& entry, Config& config);
void ReadMaxPayload(const Entry& entry, Config& config);
void ReadMaxConnections(const Entry& entry, Config& config);
void ReadMaxClosedClients(const Entry& entry, Config& config);
void ReadMaxSubTokens(const Entry& entry, Config& config);
void ReadServerName(const Entry& entry, Config& config);
void ReadListenOption(const Entry& entry, Config& config);
void ReadHttp(const Entry& entry, Config& config);
void ReadHttpPort(const Entry& entry, Config& config);
void ReadHttps(const Entry& entry, Config& config);
void ReadHttpsPort(const Entry& entry, Config& config);
void ReadProfPort(const Entry& entry, Config& config);
void ReadLameDuckDuration(const Entry& entry, Config& config);
void ReadLameDuckGracePeriod(const Entry& entry, Config& config);
void ReadWriteTimeoutOption(const Entry& entry, Config& config);
void ReadTags(const Entry& entry, Config& config);
void ReadMetadata(const Entry& entry, Config& config);
void ReadFeatureFlags(const Entry& entry, Config& config);
void ReadDefaultJsDomain(const Entry& entry, Config& config);
void ReadTopTls(const Entry& entry, Config& config);
void ReadTopMappings(const Entry& entry, Config& config);
void ReadSystemAccount(const Entry& entry, Config& config);
void ReadStoreDir(const Entry& entry, Config& config);
void ReadShards(const Entry& entry, Config& config);
void ReadLogFormat(const Entry& entry, Config& config);
void ReadIoBackend(const Entry& entry, Config& config);
void ReadProfile(const Entry& entry, Config& config);

}  // namespace martlet::config

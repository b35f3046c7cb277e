#include "base/log_sink.h"

#include "base/file_sink.h"
#include "base/guest.h"
#include "base/stream_sink.h"
#include "base/syslog_sink.h"

namespace martlet::base {
namespace {

class HostSink : public LogSink {
 public:
  explicit HostSink(std::shared_ptr<HostProgram> host) : host_(std::move(host)) {}

  void Adopt(const LogOptions& /*options*/) override {}
  bool Write(const LogLine& line) override {
    host_->OnLog(line);
    return true;
  }

 private:
  const std::shared_ptr<HostProgram> host_;
};

}  // namespace

absl::StatusOr<std::unique_ptr<LogSink>> OpenLogSink(const LogOptions& options) {
  if (!options.file.empty()) return FileSink::Open(options.file);
  if (!options.remote_syslog.empty()) {
    absl::StatusOr<SyslogTarget> target = ParseSyslogUrl(options.remote_syslog);
    if (!target.ok()) return target.status();
    return SyslogSink::Open(*std::move(target));
  }
  if (options.syslog) return SyslogSink::Open(SyslogTarget());
  if (auto host = HostOfThisThread()) return std::make_unique<HostSink>(std::move(host));
  return std::make_unique<StreamSink>();
}

}  // namespace martlet::base

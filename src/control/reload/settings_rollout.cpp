#include "control/reload/settings_rollout.h"

namespace martlet::control {

void SettingsRollout::Begin(const Options& options, session::Listeners listeners,
                            bool tell_clients) {
  listeners.websocket_urls = websocket_urls_;
  listeners.leaf_urls = leaf_urls_;
  proto::ServerInfo info = current_->info;
  info.max_payload = options.max_payload_bytes;
  info.cluster = cluster_name_;
  const int port = current_->listeners.ports[session::ListenerId::kClients];
  session::SetAddress(options, port, info);
  const std::vector<std::string> own = session::ClientUrls(options, port);
  info.connect_urls = client_urls_;
  old_ = std::exchange(
      owned_, std::make_unique<const session::ServerSettings>(options, info, listeners, own));
  current_ = owned_.get();
  stale_ = false;
  answers_missing_ = shards_;
  broadcast_(*current_, tell_clients);
}

bool SettingsRollout::OnTaken() {
  if (--answers_missing_ > 0) return false;
  old_.reset();
  return true;
}

void SettingsRollout::SetClientUrls(std::vector<std::string> urls,
                                    std::vector<std::string> websocket_urls) {
  if (urls == client_urls_ && websocket_urls == websocket_urls_) return;
  client_urls_ = std::move(urls);
  websocket_urls_ = std::move(websocket_urls);
  urls_new_ = stale_ = true;
}

void SettingsRollout::SetLeafUrls(std::vector<std::string> urls) {
  stale_ |= urls != leaf_urls_;
  leaf_urls_ = std::move(urls);
}

void SettingsRollout::SetClusterName(std::string name) {
  cluster_name_ = std::move(name);
  stale_ = true;
}

void SettingsRollout::CatchUp() {
  if (!stale_ || busy()) return;
  Begin(current_->options, current_->listeners, std::exchange(urls_new_, false));
}

void SettingsRollout::Export(handover::Writer& out) const {
  const handover::Writer::Group group(out);
  out.Text(cluster_name_);
  out.Texts(client_urls_);
  out.Texts(websocket_urls_);
  out.Texts(leaf_urls_);
  out.Flag(urls_new_);
}

void SettingsRollout::Import(handover::Reader& in) {
  handover::Reader fields = in.Group();
  const std::string_view name = fields.Text();
  if (name != cluster_name_) SetClusterName(std::string(name));
  std::vector<std::string> urls = fields.Texts();
  SetClientUrls(std::move(urls), fields.Texts());
  SetLeafUrls(fields.Texts());
  urls_new_ = fields.Flag();
  stale_ |= urls_new_;
  if (in.ok()) CatchUp();
}

}  // namespace martlet::control

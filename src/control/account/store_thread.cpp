#include "control/account/store_thread.h"

namespace martlet::control {

void StoreThread::Run(size_t bytes, Job job) {
  constexpr size_t kBytesOfJob = 1024;
  jobs_.Run(bytes + kBytesOfJob, [this, work = std::move(job)]() -> Then {
    const auto news = std::make_shared<resolver::News>();
    Then then = work(*store_, *news);
    if (const absl::Status synced = store_->Sync(); !synced.ok()) {
      news->errors.push_back("DirResolver - " + std::string(synced.message()));
    }
    return [this, news, rest = std::move(then)] {
      accounts_.Apply(std::move(*news));
      accounts_.Commit();
      if (rest) rest();
    };
  });
}

}  // namespace martlet::control

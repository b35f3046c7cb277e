// Gives the streams of a shard their turns.
#pragma once

#include <cstddef>
#include <functional>
#include <map>
#include <memory>
#include <string>
#include <string_view>
#include <utility>

#include "base/fiber.h"
#include "jetstream/engine_context.h"
#include "jetstream/strand.h"

namespace martlet::jetstream {

/// Names that no stream can have, for work that belongs to none.
inline constexpr std::string_view kAccountStrand = " account";  // requests that need no stream
inline constexpr std::string_view kListStrand = " list";
inline constexpr std::string_view kSurveyStrand = " survey";
inline constexpr std::string_view kMonitorStrand = " monitor";
inline constexpr std::string_view kHealthStrand = " health";
inline constexpr std::string_view kJournalStrand = " journal";
inline constexpr std::string_view kLoaderStrand = " loader";
inline constexpr std::string_view kDiskRoomStrand = " disk room";
inline constexpr std::string_view kOffloadStrand = " offload";
inline constexpr std::string_view kMetaStrand = " meta";

/// Owns the strands and their fibers.
///
/// Thread: that of the engine.
/// Bounds: kDiskTurnsMax turns are under way, and others that need no disk up to kTurnsMax. The
///         input of a stream pauses its clients beyond kStrandBytesMax, or beyond kPauseBytes for
///         all streams; beyond kFullBytes the shard takes no more.
class Strands {
 public:
  static constexpr size_t kDiskTurnsMax = 256;
  static constexpr size_t kTurnsMax = 4096;
  static constexpr size_t kStrandBytesMax = size_t{2} << 20;
  static constexpr size_t kPauseBytes = size_t{32} << 20;
  static constexpr size_t kFullBytes = size_t{64} << 20;

  explicit Strands(EngineContext& engine);
  Strands(const Strands&) = delete;
  Strands& operator=(const Strands&) = delete;

  /// The strand is made if there is none. The caller must give it work, or a stream.
  Strand& Of(std::string_view account, std::string_view name);
  /// That whose turn this is.
  static Strand& Current();
  void ForEach(const std::function<void(Strand&)>& each) const;
  bool AllOf(const std::function<bool(Strand&)>& holds) const;
  void ForEachOf(std::string_view account, const std::function<void(Strand&)>& each) const;

  /// Continues and starts turns, for about one slice each.
  void Run();
  /// Whether Run() would do anything.
  bool has_work() { return fibers_.has_ready() || !engine_.runnable.empty(); }
  bool is_full() const { return queued_bytes > kFullBytes; }
  /// Ends the turns that wait for nothing but the next Run().
  void FinishTurns();

  size_t queued_bytes = 0;  // of the input of all

 private:
  using Key = std::pair<std::string_view, std::string_view>;  // views of the strand's own names

  void ContinueTurns();
  void Start(Strand& strand);

  EngineContext& engine_;
  base::Fibers fibers_{[this] { engine_.host.WantWork(); }};
  std::map<Key, std::unique_ptr<Strand>> strands_;
  // Those that wait for a fiber.
  WorkList<Context> awaiting_disk_;
  WorkList<Context> awaiting_any_;
};

}  // namespace martlet::jetstream

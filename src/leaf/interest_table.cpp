#include "leaf/interest_table.h"

#include <algorithm>
#include <tuple>

#include <absl/cleanup/cleanup.h>
#include <absl/container/flat_hash_set.h>
#include <absl/container/inlined_vector.h>

#include "leaf/rules.h"

namespace martlet::leaf {
namespace {

struct SubjectAndQueue {
  std::string_view subject, queue;
};
SubjectAndQueue SplitKey(std::string_view key) {
  const size_t blank = key.find(' ');
  return {key.substr(0, blank), blank == key.npos ? std::string_view() : key.substr(blank + 1)};
}

// Ids of shares are even in the table of sums, and these are odd.
uint64_t OriginKey(uint64_t origin, Holder holder) {
  return (origin << 3U | static_cast<uint64_t>(holder)) << 1U | 1U;
}
Share ShareOfOriginKey(uint64_t key) {
  return {.holder = static_cast<Holder>(key >> 1U & 7U), .origin = key >> 4U};
}

uint32_t AsTold(uint64_t weight, std::string_view queue) {
  return static_cast<uint32_t>(std::min<uint64_t>(weight, queue.empty() ? 1 : INT32_MAX));
}

ImportDepths DepthsAsTold(uint64_t weight, ImportDepths imported, std::string_view queue) {
  if (weight == 0) return {};
  imported.weights[0] = AsTold(weight - std::min<uint64_t>(weight, imported.Total()), queue);
  return queue.empty() ? imported.Nearest() : imported;
}

// Interest that has gone to a leaf never goes to a hub again. So a cycle keeps its direction, and
// a link needs the depths of only this holder.
Holder HolderInCycle(bool is_spoke) { return is_spoke ? Holder::kDownlink : Holder::kUplink; }

}  // namespace

bool InterestTable::Hears(unsigned kind, Holder holder, std::string_view subject) {
  if (holder == Holder::kOwn) return true;
  if (holder == Holder::kRoute) return (kind & kSpoke) == 0;
  if ((kind & kIsolated) != 0) return false;
  return (kind & kSpoke) == 0 || holder == Holder::kDownlink || subject.starts_with(kLoopPrefix);
}

uint64_t InterestTable::SumOf(const Entry& entry, uint64_t id) const {
  const auto found = sums_.find({entry.number, id});
  return found == sums_.end() ? 0 : found->second;
}

uint64_t InterestTable::Change(const Entry& entry, uint64_t id, int64_t delta) {
  const auto sum = sums_.try_emplace({entry.number, id}, 0).first;
  const uint64_t before = std::exchange(sum->second, sum->second + static_cast<uint64_t>(delta));
  if (sum->second == 0) sums_.erase(sum);
  return before;
}

uint64_t InterestTable::WeightFor(const Listener& listener, const Entry& entry,
                                  std::string_view subject) const {
  uint64_t weight = 0;
  for (size_t i = 0; i < kHolders; ++i) {
    const auto holder = static_cast<Holder>(i);
    if (entry.weights[i] == 0 || !Hears(listener.kind_, holder, subject)) continue;
    weight += entry.weights[i];
    if (holder > Holder::kRoute) weight -= SumOf(entry, OriginKey(listener.origin_, holder));
  }
  return weight;
}

void InterestTable::SetKey(std::string_view subject, std::string_view queue) {
  key_ = subject;
  if (!queue.empty()) key_.append(" ").append(queue);
}

bool InterestTable::Has(std::string_view subject, std::string_view queue) {
  SetKey(subject, queue);
  return of_cluster_.contains(key_) || of_links_.contains(key_);
}

InterestTable::Place InterestTable::Find(std::string_view key) {
  const auto found = of_cluster_.find(key);
  if (found != of_cluster_.end()) return {&of_cluster_, found};
  return {&of_links_, of_links_.find(key)};
}

void InterestTable::Set(const Share& share, std::string_view subject, std::string_view queue,
                        uint32_t weight, const ImportDepths& depths) {
  SetKey(subject, queue);
  Place place = Find(key_);
  if (place.entry == place.home->end()) {
    if (weight == 0) return;
    const uint64_t number = sets_existing_ ? next_existing_++ : next_number_++;
    place.entry = place.home->emplace(key_, Entry{.number = number}).first;
  }
  const Entry& entry = place.entry->second;
  int64_t delta = int64_t{weight} - static_cast<int64_t>(SumOf(entry, share.id << 1U));
  if (delta != 0) Change(entry, share.id << 1U, delta);
  if (delta > 0 && has_inherited()) delta -= TakeInherited(entry, share, delta);
  if (!imported_.empty() || depths.IsImported()) ChangeDepths(*place.entry, share, delta, depths);
  if (delta != 0) Apply(place, share, delta);
}

bool InterestTable::IsImported(const Share& share, std::string_view subject,
                               std::string_view queue) {
  if (imported_.empty()) return false;
  SetKey(subject, queue);
  const Place place = Find(key_);
  return place.entry != place.home->end() &&
         ImportedOf(place.entry->second, share.id << 1U).IsImported();
}

ImportDepths InterestTable::ImportedOf(const Entry& entry, uint64_t id) const {
  const auto found = imported_.find({entry.number, id});
  return found == imported_.end() ? ImportDepths() : found->second;
}

void InterestTable::SetImported(const Entry& entry, uint64_t id, const ImportDepths& depths) {
  if (depths.IsImported()) {
    imported_[{entry.number, id}] = depths;
  } else {
    imported_.erase({entry.number, id});
  }
}

void InterestTable::ChangeDepths(const Entries::value_type& changed, const Share& share,
                                 int64_t delta, ImportDepths depths) {
  const auto& [key, entry] = changed;
  const auto [subject, queue] = SplitKey(key);
  depths.weights[0] = 0;
  ImportDepths of_holder = ImportedOf(entry, OriginKey(0, share.holder));
  of_holder.Replace(ImportedOf(entry, share.id << 1U), depths);
  for (unsigned kind = 0; kind < listeners_.size(); ++kind) {
    const Holder holder = HolderInCycle((kind & kSpoke) != 0);
    if (!Hears(kind, holder, subject) || !Hears(kind, share.holder, subject)) continue;
    const ImportDepths had = ImportedOf(entry, OriginKey(0, holder));
    const ImportDepths& has = holder == share.holder ? of_holder : had;
    if (!had.IsImported() && !has.IsImported()) continue;
    for (Listener* const listener : listeners_[kind]) {
      if (listener->origin_ == share.origin) continue;
      if (entry.number < listener->knows_from_ && key > listener->told_) continue;
      const uint64_t weight = WeightFor(*listener, entry, subject);
      const ImportDepths before = DepthsAsTold(weight, had, queue);
      const ImportDepths now = DepthsAsTold(weight + static_cast<uint64_t>(delta), has, queue);
      if (now != before && now.Total() != 0) listener->TellDepths({subject, queue, now});
    }
  }
  SetImported(entry, share.id << 1U, depths);
  SetImported(entry, OriginKey(0, share.holder), of_holder);
}

void InterestTable::AddWeight(Entry& entry, const Share& share, int64_t delta) {
  entry.weights[static_cast<size_t>(share.holder)] += static_cast<uint64_t>(delta);
  if (share.origin == 0) return;
  const uint64_t before = Change(entry, OriginKey(share.origin, share.holder), delta);
  if (share.holder != Holder::kDownlink) return;
  entry.origins += before == 0 ? 1 : 0;
  entry.origins -= before + static_cast<uint64_t>(delta) == 0 ? 1 : 0;
}

void InterestTable::Apply(const Place& place, const Share& share, int64_t delta) {
  Entry& entry = place.entry->second;
  AddWeight(entry, share, delta);
  TellChange(*place.entry, share, delta);
  const uint64_t of_cluster = entry.weights[static_cast<size_t>(Holder::kOwn)] +
                              entry.weights[static_cast<size_t>(Holder::kRoute)];
  Entries& due = of_cluster != 0 ? of_cluster_ : of_links_;
  if (entry.weights == decltype(entry.weights){}) {
    place.home->erase(place.entry);
  } else if (&due != place.home) {
    due.insert(place.home->extract(place.entry));
  }
}

void InterestTable::TellChange(const Entries::value_type& changed, const Share& share,
                               int64_t delta) {
  const auto& [key, entry] = changed;
  const auto [subject, queue] = SplitKey(key);
  const bool stays_wanted_here =
      entry.weights[0] > (share.holder == Holder::kOwn && delta > 0 ? uint64_t(delta) : 0);
  if (queue.empty() && stays_wanted_here) return;
  for (unsigned kind = 0; kind < listeners_.size(); ++kind) {
    if (!Hears(kind, share.holder, subject)) continue;
    // Each link has heard of one origin beside its own and the changed one.
    if (queue.empty() && entry.origins > 2 && Hears(kind, Holder::kDownlink, subject)) continue;
    for (Listener* const listener : listeners_[kind]) {
      if (listener->origin_ == share.origin) continue;
      if (entry.number < listener->knows_from_ && key > listener->told_) continue;
      const uint64_t now = WeightFor(*listener, entry, subject);
      if (AsTold(now, queue) != AsTold(now - static_cast<uint64_t>(delta), queue))
        listener->Tell(subject, queue, AsTold(now, queue));
    }
  }
}

void InterestTable::Add(Listener& listener) {
  listener.knows_from_ = next_number_;
  listener.place_ = listeners_[listener.kind_].size();
  listeners_[listener.kind_].push_back(&listener);
  ++listener_count_;
}

void InterestTable::Remove(Listener& listener) {
  std::vector<Listener*>& alike = listeners_[listener.kind_];
  alike.back()->place_ = listener.place_;
  alike[listener.place_] = alike.back();
  alike.pop_back();
  --listener_count_;
}

std::vector<InterestTable::Listener*> InterestTable::listeners() const {
  std::vector<Listener*> all;
  for (const std::vector<Listener*>& alike : listeners_)
    all.insert(all.end(), alike.begin(), alike.end());
  return all;
}

bool InterestTable::LeadsToOwnLeaf(const Listener& listener) const {
  if ((listener.kind_ & kSpoke) == 0 || !listener.told_.empty()) return false;
  for (auto one = of_links_.lower_bound(kLoopPrefix);
       one != of_links_.end() && one->first.starts_with(kLoopPrefix); ++one) {
    if (SumOf(one->second, OriginKey(listener.origin_, Holder::kDownlink)) > 0) return true;
  }
  return false;
}

void InterestTable::TellLoop(Listener& listener, std::string_view suffix) const {
  if (!listener.told_.empty()) return;
  for (const Entries* const entries : {&of_cluster_, &of_links_}) {
    for (auto one = entries->lower_bound(kLoopPrefix);
         one != entries->end() && one->first.starts_with(kLoopPrefix); ++one) {
      const auto& [key, entry] = *one;
      if (key.ends_with(suffix) && SplitKey(key).queue.empty() &&
          WeightFor(listener, entry, key) > 0)
        return listener.Tell(key, {}, 1);
    }
    if ((listener.kind_ & kIsolated) != 0) return;
  }
}

bool InterestTable::Continue(Listener& listener, size_t entries) {
  if (listener.knows_from_ == 0) return true;
  auto near = of_cluster_.upper_bound(listener.told_);
  auto far =
      (listener.kind_ & kIsolated) != 0 ? of_links_.end() : of_links_.upper_bound(listener.told_);
  // The loop subjects of links go first, for a peer whose own one TellLoop() cannot recognize.
  absl::InlinedVector<std::string_view, 2> near_loops;
  const auto tell_near_loops = [&] {
    for (const std::string_view subject : near_loops) listener.Tell(subject, {}, 1);
    near_loops.clear();
  };
  const absl::Cleanup at_end = tell_near_loops;
  for (; near != of_cluster_.end() || far != of_links_.end(); --entries) {
    if (entries == 0) return false;
    const bool takes_near =
        far == of_links_.end() || (near != of_cluster_.end() && near->first < far->first);
    const Entries::value_type& next = *(takes_near ? near : far)++;
    const auto& [key, entry] = next;
    if (entries == 1) listener.told_ = key;
    if (entry.number >= listener.knows_from_) continue;
    const auto [subject, queue] = SplitKey(key);
    const uint64_t weight = WeightFor(listener, entry, subject);
    if (!subject.starts_with(kLoopPrefix)) {
      tell_near_loops();
    } else if (takes_near && queue.empty() && weight > 0) {
      near_loops.push_back(subject);
      continue;
    }
    if (const ImportDepths depths = DepthsFor(listener, next, weight); depths.IsImported())
      listener.TellDepths({subject, queue, depths});
    if (weight > 0) listener.Tell(subject, queue, AsTold(weight, queue));
  }
  listener.knows_from_ = 0;
  std::string().swap(listener.told_);
  return true;
}

ImportDepths InterestTable::DepthsFor(const Listener& listener, const Entries::value_type& wanted,
                                      uint64_t weight) const {
  const auto [subject, queue] = SplitKey(wanted.first);
  const Holder holder = HolderInCycle((listener.kind_ & kSpoke) != 0);
  if (imported_.empty() || !Hears(listener.kind_, holder, subject)) return {};
  return DepthsAsTold(weight, ImportedOf(wanted.second, OriginKey(0, holder)), queue);
}

void InterestTable::ForEachGroupKnownTo(
    const Listener& listener,
    absl::FunctionRef<void(const DepthsLine&, uint32_t weight)> each) const {
  for (const Entries* const entries : {&of_cluster_, &of_links_}) {
    for (const Entries::value_type& wanted : *entries) {
      const auto& [key, entry] = wanted;
      const auto [subject, queue] = SplitKey(key);
      if (queue.empty() || (entry.number < listener.knows_from_ && key > listener.told_)) continue;
      if (const uint64_t weight = WeightFor(listener, entry, subject))
        each({subject, queue, DepthsFor(listener, wanted, weight)}, AsTold(weight, queue));
    }
    if ((listener.kind_ & kIsolated) != 0) return;
  }
}

bool InterestTable::Dissolve(size_t entries) {
  for (Entries* const all : {&of_cluster_, &of_links_}) {
    for (; !all->empty() && entries > 0; --entries) all->erase(all->begin());
  }
  return of_cluster_.empty() && of_links_.empty();
}

// An upgrade -------------------------------------------------------------------------------------

// Each entry has its number and key, and then the holder, origin and weight of each part of its
// sums.
void InterestTable::Export(handover::Writer& out) const {
  using Part = std::tuple<uint64_t, uint64_t, uint64_t>;  // the entry's number, OriginKey, weight
  std::vector<Part> with_origins;
  for (const auto& [key, sum] : sums_) {
    if ((key.second & 1U) != 0) with_origins.emplace_back(key.first, key.second, sum);
  }
  std::ranges::sort(with_origins);
  const auto write = [&](const Share& share, uint64_t weight) {
    out.Enum(share.holder);
    out.Number(share.origin);
    out.Number(weight);
  };
  const handover::Writer::Group all(out);
  out.Number(next_number_);
  for (const Entries* const entries : {&of_cluster_, &of_links_}) {
    for (const auto& [key, entry] : *entries) {
      const handover::Writer::Group one(out);
      out.Number(entry.number);
      out.Text(key);
      const handover::Writer::Group parts(out);
      std::array<uint64_t, kHolders> rest = entry.weights;
      for (auto part = std::ranges::lower_bound(with_origins, Part(entry.number, 0, 0));
           part != with_origins.end() && std::get<0>(*part) == entry.number; ++part) {
        const Share share = ShareOfOriginKey(std::get<1>(*part));
        write(share, std::get<2>(*part));
        rest[static_cast<size_t>(share.holder)] -= std::get<2>(*part);
      }
      for (size_t i = 0; i < kHolders; ++i) {
        if (rest[i] != 0) write({.holder = static_cast<Holder>(i)}, rest[i]);
      }
    }
  }
}

void InterestTable::Import(handover::Reader& in) {
  handover::Reader all = in.Group();
  next_number_ = std::max<uint64_t>(all.Number(INT64_MAX), 1);
  size_t count = 0;
  for (handover::Reader ahead = all; ahead.more(); ++count) ahead.Group();
  inherited_.reserve(count);
  absl::flat_hash_set<uint64_t> numbers(count);
  while (all.more()) {
    handover::Reader one = all.Group();
    const uint64_t number = one.Number(next_number_ - 1);
    if (!numbers.insert(number).second) return one.Fail("two filters have the same number");
    ImportEntry(number, one);
  }
}

void InterestTable::ImportEntry(uint64_t number, handover::Reader& in) {
  constexpr uint64_t kWeightMax = uint64_t{1} << 40U;
  const std::string_view key = in.Text();
  absl::InlinedVector<std::pair<Share, uint64_t>, 4> parts;
  bool is_of_cluster = false;
  for (handover::Reader all = in.Group(); all.more();) {
    const Share share = {.holder = all.Enum(Holder::kUplink), .origin = all.Number(kOriginMax)};
    if (parts.emplace_back(share, all.Number(kWeightMax)).second == 0) in.Fail("a weight is zero");
    is_of_cluster |= share.holder <= Holder::kRoute;
  }
  Entries& home = is_of_cluster ? of_cluster_ : of_links_;
  const Entries& other = is_of_cluster ? of_links_ : of_cluster_;
  if (parts.empty() || SplitKey(key).subject.empty() || other.contains(key) ||
      (!home.empty() && key <= home.rbegin()->first)) {
    in.Fail("a filter that links were told is invalid");
  }
  if (!in.ok()) return;
  auto& [kept_key, entry] = *home.emplace_hint(home.end(), key, Entry{.number = number});
  for (const auto& [share, weight] : parts) {
    AddWeight(entry, share, static_cast<int64_t>(weight));
    Inherited& inherited = inherited_[{entry.number, OriginKey(share.origin, share.holder)}];
    inherited = {&kept_key, inherited.weight + weight};
  }
}

void InterestTable::Export(const Listener& listener, handover::Writer& out) {
  out.Number(listener.knows_from_);
  out.Text(listener.told_);
}

void InterestTable::Inherit(Listener& listener, handover::Reader& in) {
  Add(listener);
  listener.knows_from_ = in.Number();
  listener.told_ = in.Text();
}

int64_t InterestTable::TakeInherited(const Entry& entry, const Share& share, int64_t rise) {
  const auto found = inherited_.find({entry.number, OriginKey(share.origin, share.holder)});
  if (found == inherited_.end()) return 0;
  const uint64_t taken = std::min(found->second.weight, static_cast<uint64_t>(rise));
  found->second.weight -= taken;
  if (found->second.weight == 0) inherited_.erase(found);
  return static_cast<int64_t>(taken);
}

void InterestTable::DropInherited() {
  for (const auto& [place, rest] : std::exchange(inherited_, {}))
    Apply(Find(*rest.key), ShareOfOriginKey(place.second), -static_cast<int64_t>(rest.weight));
}

}  // namespace martlet::leaf

#include "transport/layer_stack.h"

#include <utility>

#include "base/check.h"

namespace martlet::transport {

LayerStack::LayerStack(std::unique_ptr<Layer> outer, std::unique_ptr<Layer> inner) : count_(2) {
  stages_[0].layer = std::move(outer);
  stages_[1].layer = std::move(inner);
}

LayerStack::LayerStack(std::span<std::unique_ptr<Layer>> layers) {
  CHECK(layers.size() <= kLayersMax);
  for (std::unique_ptr<Layer>& layer : layers) stages_[count_++].layer = std::move(layer);
}

void LayerStack::Push(std::unique_ptr<Layer> layer, Sink wire) {
  CHECK(count_ < kLayersMax);
  const size_t stage = count_++;
  stages_[stage].layer = std::move(layer);
  stages_[stage].layer->Open([&](std::string_view output) { Collect(stage, output, wire); });
  Outward(wire);
}

std::optional<Layer::End> LayerStack::Inward(size_t stage, Decoding decode, Sink plain, Sink wire) {
  std::optional<End> inner_end;
  const auto pass_on = [&](std::string_view text) {
    if (stage + 1 == count_) return plain(text);
    if (inner_end) return;
    Layer& inner = *stages_[stage + 1].layer;
    const auto next = [&](Sink in, Sink out) { return inner.Decode(text, in, out); };
    inner_end = Inward(stage + 1, next, plain, wire);
  };
  auto end = decode(pass_on, [&](std::string_view output) { Collect(stage, output, wire); });
  return inner_end ? inner_end : end;
}

std::optional<Layer::End> LayerStack::Decode(std::string_view bytes, Sink plain, Sink wire) {
  const auto decode = [&](Sink in, Sink out) { return stages_[0].layer->Decode(bytes, in, out); };
  auto end = Inward(0, decode, plain, wire);
  Outward(wire);
  return end;
}

std::shared_ptr<Layer::Task> LayerStack::TakeTask() {
  for (size_t stage = 0; stage < count_; ++stage) {
    std::shared_ptr<Task> task = stages_[stage].layer->TakeTask();
    if (task == nullptr) continue;
    in_task_ = stage;
    return task;
  }
  return nullptr;
}

std::optional<Layer::End> LayerStack::Finish(Task& task, Sink plain, Sink wire) {
  Layer& layer = *stages_[in_task_].layer;
  const auto finish = [&](Sink in, Sink out) { return layer.Finish(task, in, out); };
  auto end = Inward(in_task_, finish, plain, wire);
  Outward(wire);
  return end;
}

bool LayerStack::is_transparent() const {
  return count_ == 1 && stages_[0].layer->is_transparent();
}

bool LayerStack::AreOpen(size_t count) const {
  for (size_t stage = 0; stage < count; ++stage) {
    if (!stages_[stage].layer->is_open()) return false;
  }
  return true;
}

void LayerStack::Encode(std::span<const iovec> plain, Sink wire) {
  const size_t stage = count_ - 1;
  stages_[stage].layer->Encode(plain,
                               [&](std::string_view output) { Collect(stage, output, wire); });
  Outward(wire);
}

void LayerStack::Close(proto::CloseReason reason, Sink wire) {
  for (size_t stage = count_; stage-- > 0;) {
    if (!AreOpen(stage)) continue;
    stages_[stage].layer->Close(reason,
                                [&](std::string_view output) { Collect(stage, output, wire); });
    Outward(wire);
  }
}

handover::Features LayerStack::needs() const {
  handover::Features all = 0;
  for (const Stage& stage : std::span(stages_).first(count_))
    all |= stage.output.empty() ? stage.layer->needs() : handover::kNotExportable;
  return all;
}

bool LayerStack::ShrinkForExport() {
  bool has_shrunk = false;
  for (const Stage& stage : std::span(stages_).first(count_))
    has_shrunk |= stage.layer->ShrinkForExport();
  return has_shrunk;
}

void LayerStack::Export(handover::Writer& out) {
  for (const Stage& stage : std::span(stages_).first(count_)) stage.layer->Export(out);
}

void LayerStack::Collect(size_t stage, std::string_view output, Sink wire) {
  if (stage == 0) return wire(output);
  stages_[stage].output += output;
}

void LayerStack::Outward(Sink wire) {
  for (size_t stage = count_; stage-- > 1;) {
    std::string& collected = stages_[stage].output;
    Layer& outer = *stages_[stage - 1].layer;
    if (collected.empty() || !outer.is_open()) continue;
    const iovec part = {collected.data(), collected.size()};
    outer.Encode({&part, 1}, [&](std::string_view output) { Collect(stage - 1, output, wire); });
    collected.clear();
  }
}

}  // namespace martlet::transport

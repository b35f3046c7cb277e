// Translates between the monitor's questions and JetStream's reports. Pure.
#pragma once

#include <utility>

#include "jetstream/api/monitor_report.h"
#include "monitor/snapshot.h"

namespace martlet::shard {

inline jetstream::ReportRequest ReportRequestOf(const monitor::StreamQuestion& question) {
  return {.account = question.account,
          .stream = question.stream,
          .consumer = question.consumer,
          .accounts = question.accounts,
          .streams = question.streams,
          .consumers = question.consumers,
          .config = question.config,
          .raft = question.raft,
          .group_names = question.group_names,
          .led_only = question.led_only,
          .offset = question.offset,
          .limit = question.limit,
          .is_health_check = question.is_health_check,
          .metrics = question.metrics,
          .diagnoses = question.diagnoses,
          .exporter_names = question.exporter_names,
          .streams_max = question.streams_max,
          .consumers_max = question.consumers_max,
          .selection = question.selection,
          .storage = question.storage};
}

inline void FillStreamAnswer(jetstream::Report report, monitor::StreamAnswer& answer) {
  answer.accounts = std::move(report.accounts);
  answer.missing = std::move(report.missing);
  answer.meta_error = std::move(report.meta_error);
  answer.meta_cluster = std::move(report.meta_cluster);
  answer.raft_groups = std::move(report.raft_groups);
  answer.led_streams = report.led_streams;
  answer.led_consumers = report.led_consumers;
  answer.listing = std::move(report.listing);
  answer.unlisted = std::move(report.unlisted);
  answer.diagnoses = std::move(report.diagnoses);
  answer.storage = std::move(report.storage);
  answer.stop_reasons = std::move(report.stop_reasons);
  for (const jetstream::OfflineStream& stream : report.offline) {
    answer.offline.push_back({stream.account, stream.name, stream.Describe()});
  }
}

}  // namespace martlet::shard

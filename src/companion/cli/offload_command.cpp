// `martlet offload`: an operator's decisions about the folders in a bucket.
#include <CLI/CLI.hpp>
#include <algorithm>
#include <chrono>
#include <cstdint>
#include <memory>
#include <string>
#include <thread>
#include <vector>

#include <absl/status/status.h>
#include <absl/status/statusor.h>
#include <absl/strings/numbers.h>
#include <absl/strings/str_cat.h>
#include <absl/strings/str_split.h>

#include "base/clock.h"
#include "base/go_text.h"
#include "companion/cli/interrupt.h"
#include "companion/cli/log.h"
#include "companion/cli/offload_attach.h"
#include "companion/cli/verbs.h"
#include "companion/report/number.h"
#include "jetstream/offload/listed_folder.h"
#include "jetstream/offload/manifest_access.h"

namespace martlet::cli {
namespace {

using jetstream::ManifestHead;

struct OffloadFlags {
  std::string config_file;
  std::string argument;
  bool forces = false;
  AttachFlags attach;
};

bool IsFolderName(std::string_view name) {
  return !name.empty() && name.find_first_not_of("0123456789abcdef") == name.npos;
}

std::string StreamOf(const ManifestHead& head) {
  return report::Printable(head.account + " > " + head.stream);
}

class OffloadCommand {
 public:
  using Action = absl::StatusOr<int> (OffloadCommand::*)();

  static absl::StatusOr<int> Run(Action action, const OffloadFlags& flags, const Program& program) {
    const absl::StatusOr<ConfiguredBucket> opened = OpenConfiguredBucket(flags.config_file);
    if (!opened.ok()) return opened.status();
    OffloadCommand command(*opened, flags, program);
    if (action != &OffloadCommand::List) {
      const size_t end = action == &OffloadCommand::Confirm ? flags.argument.find('/') : SIZE_MAX;
      if (absl::Status read = command.Select(flags.argument.substr(0, end)); !read.ok())
        return read;
    }
    return (command.*action)();
  }

  absl::StatusOr<int> List() {
    std::vector<std::string> folders;
    if (absl::Status listed = bucket_.ListFolders(folders); !listed.ok()) return listed;
    std::erase_if(folders, [](const std::string& name) { return !IsFolderName(name); });
    std::ranges::sort(folders);
    size_t shown = 0;
    for (const std::string& folder : folders) {
      absl::Status read = Select(folder);
      if (absl::IsNotFound(read)) continue;
      if (!read.ok()) return read;
      Print(absl::StrCat(shown++ > 0 ? "\n" : "", folder, "\n", Describe()));
    }
    if (shown == 0) Print("The bucket has no folders of streams.\n");
    return 0;
  }

  absl::StatusOr<int> Confirm() {
    const std::vector<std::string> parts = absl::StrSplit(flags_.argument, '/');
    uint64_t token = 0;
    uint64_t up_to = 0;
    if (parts.size() != 3 || !absl::SimpleHexAtoi(parts[1], &token) || token == 0 ||
        !absl::SimpleAtoi(parts[2], &up_to))
      return absl::InvalidArgumentError("copy FOLDER/TOKEN/SEQUENCE from the server's message");
    if (head_.last_sequence > up_to && !flags_.forces)
      return absl::FailedPreconditionError(absl::StrCat(
          "the bucket has messages up to sequence ", head_.last_sequence,
          ", and that store knows its objects only up to ", up_to,
          ". To get them all, delete the stream on that store, which leaves the folder alone, and "
          "run 'martlet offload attach'. To give up those that the store lacks, add --force"));
    return GrantAndWait(token, "The stream's info has a new command if its leader has changed");
  }

  absl::StatusOr<int> Convert() {
    const std::vector<uint64_t> claims = Claims();
    if (claims.empty() && stored_.exists()) {
      Print("The folder has a manifest already.\n");
      return 0;
    }
    if (claims.size() != 1)
      return absl::FailedPreconditionError(
          absl::StrCat("the folder has ", claims.size(),
                       " claims, and needs exactly one: start the store that "
                       "stays, and follow the error in its stream's info"));
    return GrantAndWait(claims.front(), "If it runs, the error in its info says how to go on");
  }

  absl::StatusOr<int> AttachFolder() {
    if (head_.is_removed) return absl::FailedPreconditionError("the folder's stream was deleted");
    if (head_.content.empty())
      return absl::FailedPreconditionError(
          "the folder's manifest is missing or damaged; one of "
          "release 0.3.0 gets it only while its stream runs");
    if (!Claims().empty() && !flags_.forces)
      return absl::FailedPreconditionError(absl::StrCat(
          "release 0.3.0 has used the folder since its manifest was written, so that lacks later "
          "uploads and removals. To attach the messages up to sequence ",
          head_.last_sequence, ", add --force"));
    return Attach(configured_, folder_, head_, flags_.attach, program_.connection);
  }

  absl::StatusOr<int> Remove() {
    // Its owner writes each hour. A stream that is only stopped looks like an orphan.
    constexpr int64_t kSilentNs = int64_t{2} * 3600 * 1'000'000'000;
    const bool is_silent =
        head_.written_ns != 0 && base::UnixNanoseconds() > head_.written_ns + kSilentNs;
    Print(Describe());
    if (!is_silent && !head_.is_removed && !flags_.forces)
      return absl::FailedPreconditionError(
          "a stream may still use this folder, and would lose its old messages. If no stream's "
          "info names the folder, add --force");
    absl::Status status = jetstream::MarkRemoved(bucket_, folder_, stored_);
    if (status.ok()) status = jetstream::EmptyFolder(bucket_, folder_);
    if (!status.ok()) return status;
    Print("Removed " + folder_ + "\n");
    return 0;
  }

 private:
  OffloadCommand(const ConfiguredBucket& configured, const OffloadFlags& flags,
                 const Program& program)
      : configured_(configured), flags_(flags), program_(program) {}

  absl::Status Select(const std::string& folder) {
    if (!IsFolderName(folder))
      return absl::InvalidArgumentError(report::Printable(folder) +
                                        " is no folder: 'martlet offload list' shows them");
    folder_ = folder;
    if (absl::Status listed = bucket_.List(folder, "", names_); !listed.ok()) return listed;
    if (names_.empty()) return absl::NotFoundError("the bucket has no folder " + folder);
    return jetstream::ReadHead(bucket_, folder, stored_);
  }

  // Without the permanent one.
  std::vector<uint64_t> Claims() const {
    std::vector<uint64_t> claims;
    for (const std::string& name : names_) {
      if (uint64_t claim = 0; name.starts_with(jetstream::kClaimPrefix) &&
                              absl::SimpleHexAtoi(name.substr(name.find('-') + 1), &claim))
        claims.push_back(claim);
    }
    return claims;
  }

  std::string Describe() const {
    const auto objects = std::ranges::count_if(
        names_, [](const std::string& name) { return name.starts_with(jetstream::kObjectPrefix); });
    if (head_.content.empty())
      return absl::StrCat("  Stream:      unknown, because ",
                          stored_.is_damaged() ? "the manifest is damaged" : "it has no manifest",
                          "\n  Objects:     ", objects, "\n");
    return absl::StrCat(
        "  Stream:      ", StreamOf(head_), head_.is_removed ? " (deleted)" : "",
        "\n  Created:     ", base::GoTime(head_.created_ns),
        "\n  Written:     ", base::GoTime(head_.written_ns), " by ",
        report::Printable(head_.server), "\n  Objects:     ", head_.objects, " with ",
        report::FigureText(static_cast<double>(head_.bytes), "bytes"), ", up to sequence ",
        head_.last_sequence, "; the folder has ", objects, "\n  Attachable:  ",
        head_.keys.empty() ? "no, the server has no jetstream.key, so this is no backup"
        : Claims().empty() ? "yes"
                           : "only as it was before release 0.3.0 used it; convert it again",
        "\n");
  }

  absl::StatusOr<int> GrantAndWait(uint64_t token, const char* hint) {
    constexpr std::chrono::milliseconds kPoll(250);
    constexpr int kPollsMax = 180;
    if (absl::Status granted = jetstream::GrantFolder(bucket_, folder_, token); !granted.ok())
      return granted;
    Log("Waiting for the stream's leader");
    for (int polls = 0; polls < kPollsMax && !Interrupted(); ++polls) {
      if (absl::Status read = jetstream::ReadHead(bucket_, folder_, stored_); !read.ok())
        return read;
      if (head_.token != 0 && !head_.is_granted) {
        Print("Stream " + StreamOf(head_) + " on " + report::Printable(head_.server) +
              " owns the folder now.\n");
        return 0;
      }
      std::this_thread::sleep_for(kPoll);
    }
    return absl::DeadlineExceededError(
        absl::StrCat("the stream has not taken the folder over yet. ", hint));
  }

  const ConfiguredBucket& configured_;
  bucket::Bucket& bucket_ = *configured_.bucket;
  const OffloadFlags& flags_;
  const Program& program_;
  std::string folder_;
  std::vector<std::string> names_;
  jetstream::StoredHead stored_;
  const ManifestHead& head_ = stored_.head;
};

}  // namespace

void AddOffloadCommand(CLI::App& app, Program& program) {
  const auto flags = std::make_shared<OffloadFlags>();
  CLI::App& offload =
      *app.add_subcommand("offload", "List, attach and remove the folders of streams in a bucket");
  offload.require_subcommand(1)->fallthrough();
  const auto add = [&](const char* name, const char* help, OffloadCommand::Action action,
                       const char* argument = "FOLDER") -> CLI::App& {
    CLI::App& command = *offload.add_subcommand(name, help)->fallthrough();
    command
        .add_option("-c,--config", flags->config_file,
                    "A server's configuration file, which names the bucket")
        ->type_name("FILE")
        ->required();
    if (argument != nullptr)
      command.add_option(argument, flags->argument, "As the server or the list shows it")
          ->required();
    command.callback([&program, flags, action] {
      program.run = [&program, flags, action] {
        return OffloadCommand::Run(action, *flags, program);
      };
    });
    return command;
  };
  add("list", "Show each folder with its stream", &OffloadCommand::List, nullptr).alias("ls");
  add("confirm", "Let a stream that only reads its folder own it; any other copy then only reads",
      &OffloadCommand::Confirm, "FOLDER/TOKEN/SEQUENCE")
      .add_flag("--force", flags->forces, "Give up later messages that only the bucket has");
  add("convert", "Give a folder of release 0.3.0 a manifest", &OffloadCommand::Convert);
  add("remove", "Delete a folder that no stream uses any more, for good", &OffloadCommand::Remove)
      .add_flag("--force", flags->forces, "Also without a manifest, or with a recent one");
  CLI::App& attach =
      add("attach",
          "Make a folder a new stream of the connected account; any other copy then only reads",
          &OffloadCommand::AttachFolder);
  attach.add_option("--stream", flags->attach.name, "Another name for the stream");
  attach.add_option("--replicas", flags->attach.replicas, "Another number of replicas");
  attach.add_flag("--skip-lost", flags->attach.skips_lost, "Leave out missing and damaged objects");
  attach.add_flag("--force", flags->forces, "Also with a manifest that release 0.3.0 has outdated");
  attach.add_option("--js-domain", flags->attach.domain, "JetStream domain");
}

}  // namespace martlet::cli

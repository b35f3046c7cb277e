#include "session/trace/link_trace.h"

#include "base/go_text.h"
#include "delivery/delivery.h"
#include "session/client/client_session.h"
#include "session/leaf/leaf_link.h"
#include "session/trace/tracer.h"

namespace martlet::session {
namespace {

bool MayTraceOnLink(const ClientSession& link, const Message& message,
                    const proto::TraceRequest& request) {
  const Tracer* const tracer = link.context().tracer;
  if (tracer == nullptr || !tracer->Takes(message, request)) return false;
  if (link.leaf()->traffic()->rules().Takes(request.destination)) return true;
  link.Log(base::LogLevel::kError,
           "Publish Violation - Subject " + base::GoQuote(request.destination));
  return false;
}

}  // namespace

void TraceFromLink(const Message& message, const proto::TraceRequest& request,
                   std::optional<std::string_view> queues, const Source& source,
                   std::string_view unmapped) {
  const ClientSession& link = AsClient(*source.client);
  ShardContext& context = link.context();
  // What a consumer sends was traced when it was published, if at all.
  if (message.shown_subject.empty() && MayTraceOnLink(link, message, request)) {
    context.tracer->Trace(
        message, request,
        {.from = {.id = link.id(), .name = link.leaf()->peer_name(), .is_link = true},
         .queues = queues,
         .unmapped = unmapped,
         .is_from_hub = source.origin == Origin::kUplink});
  } else if (!request.is_probe) {
    // So that no other server begins a trace that was not taken here.
    context.delivery->PublishLinked(Untraced(message).view(), queues, source,
                                    context.cache.Match(message.account, message.subject));
  }
}

}  // namespace martlet::session

// Opens byte streams to Pods: for `logs`, `exec` and `port-forward`.
#pragma once

#include <string>

#include "cli/command/session.h"
#include "schemas/bus/envelope_generated.h"
#include "services/common/net/bytestream/ports.h"
#include "services/history/kept/collector.h"

namespace kubus::cli {

struct PodName {
  std::string ns, name;
};

// Resolves "web", "pod/web" or an owner of Pods, as "deployment/web": its newest running Pod.
// kNotFound: there is none; kBadRequest: the kind has no Pods. `at` 0: now.
Result<PodName> pod_of(Session& session, const std::string& word, const std::string& ns,
                       Revision at = {});

// Requests a stream to the Pod. `operation`: "log", "exec", "portforward".
wire::RequestT connect_request(const PodName& pod, const std::string& operation,
                               wire::ConnectT connect);
// Sends that request and returns the ticket for the stream.
Result<stream::Ticket> ticket_for(Session& session, const PodName& pod,
                                  const std::string& operation, wire::ConnectT connect);
// Returns the ticket for a log as it was at `at_ns`; 0: for the present log.
Result<stream::Ticket> ticket_for_log(Session& session, const PodName& pod, wire::ConnectT connect,
                                      int64_t at_ns);
// Returns what connects with the session's tickets: to kubelets, or through the gateway.
std::unique_ptr<stream::StreamDialer> open_dialer(Session& session);
// Returns what reads the nodes' short answers. The session must outlive it.
kept::Fetch fetch_for(Session& session);

}  // namespace kubus::cli

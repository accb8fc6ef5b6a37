// pods/proxy and services/proxy: one HTTP request to a Pod, over a byte stream through the Pod's
// node. nodes/proxy: the same to the kubelet. Loop thread only.
#pragma once

#include <memory>

#include "services/common/net/bytestream/ports.h"
#include "services/common/net/reach/connections.h"
#include "services/gateway/api/path.h"
#include "services/gateway/http/http.h"
#include "services/gateway/streams/proxy_text.h"

namespace kubus::gateway {

// A browser resolves relative links correctly only below ".../proxy/", so GET and HEAD of
// ".../proxy" are redirected there.
bool lacks_proxy_slash(const HttpRequest& request);
void redirect_to_proxy_slash(Exchange& exchange);

// Answers with the Pod's answer, as it arrives; after "101" the connections are joined. A Pod that
// can't be reached is a Status. If an answer breaks off, the client's connection does too.
void answer_proxy(bus::Clock& clock, stream::StreamDialer& dialer, const stream::Ticket& ticket,
                  std::shared_ptr<Exchange> exchange, ResourcePath path);

// A server that answers in the gateway's place.
struct Upstream {
  ProxyUrl url;  // without a prefix, pages pass unchanged
  std::string head;
  std::function<Result<reach::Connection>(stream::Stream::Handlers)> open;
  std::function<void(reach::Connection)> keep;  // optional: after a complete answer
  std::function<void()> failed;                 // optional
};
// As answer_proxy(). GET and HEAD are repeated if a kept connection ends without an answer.
void answer_from(bus::Clock& clock, Upstream server, std::shared_ptr<Exchange> exchange,
                 ResourcePath path = {});

}  // namespace kubus::gateway

// Sends e-mail by SMTP with libcurl, always over TLS with a verified certificate. It obeys the same
// rules for addresses and proxies as the guarded client. Loop thread only.
#pragma once

#include "services/bridge/http/guarded_client.h"

namespace kubus::bridge {

// The body of each request is an entire e-mail, for those of its `recipients` that the server
// accepts. A session that fails before the server has judged the recipients is an error. `network`
// must outlive the client. Returns kInvalid if the machine lacks libcurl.
Result<std::unique_ptr<HttpClient>> make_mail_client(boost::asio::io_context& loop,
                                                     bus::Ports ports, const Network& network,
                                                     MailAccount account, http::Proxies proxies,
                                                     std::string ns);

}  // namespace kubus::bridge

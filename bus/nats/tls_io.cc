// libnats has no calls that correct its use of TLS, so the program defines SSL_read and SSL_write.
// For all other connections they do what OpenSSL's own do.
#include "bus/nats/tls_io.h"

#include <dlfcn.h>
#include <openssl/err.h>
#include <openssl/ssl.h>
#include <poll.h>

#include <mutex>

namespace {

// Earlier versions read on one thread and write on others without a lock, although a read can
// send an alert or change the state of the handshake.
constexpr bool kLibnatsLocksTls = NATS_VERSION_NUMBER >= 0x030B00;

thread_local bool libnats_logs_in = false;

void free_tls_mutex(void*, void* mutex, CRYPTO_EX_DATA*, int, long, void*) {
  delete static_cast<std::mutex*>(mutex);
}

// Returns null unless libnats owns the connection. Its login attaches the mutex, before any other
// thread uses the connection.
std::mutex* tls_mutex_of(SSL* connection) {
  static const int kSlot = SSL_get_ex_new_index(0, nullptr, nullptr, nullptr, free_tls_mutex);
  if (libnats_logs_in && SSL_get_ex_data(connection, kSlot) == nullptr)
    SSL_set_ex_data(connection, kSlot, new std::mutex);
  return static_cast<std::mutex*>(SSL_get_ex_data(connection, kSlot));
}

// Runs one read or write under the mutex, and waits for the socket without it. libnats must not do
// the waiting, because it would ask for the error while the other thread changes it.
template <class Transfer>
int transfer_exclusively(SSL* connection, int retry_ms, Transfer transfer) {
  std::mutex* mutex = kLibnatsLocksTls ? nullptr : tls_mutex_of(connection);
  if (mutex == nullptr) return transfer();
  while (true) {
    std::unique_lock lock(*mutex);
    ERR_clear_error();  // an earlier error of this thread would count as this call's
    int result = transfer();
    if (result > 0) return result;
    int error = SSL_get_error(connection, result);
    ERR_clear_error();
    // During a login libnats 3.4 repeats a failed read for ever. Only the end of the connection
    // stops it, so a failure is reported as that.
    if (error != SSL_ERROR_WANT_READ && error != SSL_ERROR_WANT_WRITE) return 0;
    if (libnats_logs_in) return result;  // it has only this thread, and a deadline
    pollfd socket{SSL_get_fd(connection), POLLIN, 0};
    if (error == SSL_ERROR_WANT_WRITE) socket.events = POLLOUT;
    lock.unlock();
    ::poll(&socket, 1, retry_ms);
  }
}

}  // namespace

extern "C" int SSL_read(SSL* connection, void* buffer, int size) {
  static const auto kOriginal =
      reinterpret_cast<decltype(&SSL_read)>(::dlsym(RTLD_NEXT, "SSL_read"));
  constexpr int kNever = -1;  // libnats shuts the socket down to end its reader
  return transfer_exclusively(connection, kNever,
                              [&] { return kOriginal(connection, buffer, size); });
}

extern "C" int SSL_write(SSL* connection, const void* buffer, int size) {
  static const auto kOriginal =
      reinterpret_cast<decltype(&SSL_write)>(::dlsym(RTLD_NEXT, "SSL_write"));
  constexpr int kRetryMs = 100;  // a write may wait for bytes that the reader then takes
  return transfer_exclusively(connection, kRetryMs,
                              [&] { return kOriginal(connection, buffer, size); });
}

namespace kubus::bus {

natsStatus share_tls_between_threads(natsOptions* options) {
  // With any deadline the socket doesn't block, so no call waits while it holds the mutex.
  constexpr int kUnusedDeadlineMs = 60'000;
  return kLibnatsLocksTls ? NATS_OK : natsOptions_SetWriteDeadline(options, kUnusedDeadlineMs);
}

natsStatus log_in(natsOptions* options, natsConnection** connection) {
  libnats_logs_in = true;
  natsStatus s = natsConnection_Connect(connection, options);
  libnats_logs_in = false;
  return s;
}

}  // namespace kubus::bus

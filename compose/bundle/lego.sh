# shellcheck shell=bash disable=SC2034
# The archive's lego, which the tests build too. Kubus uses only HTTP challenges, and the libraries of the other providers are most of lego.
lego_module=github.com/go-acme/lego/v5@v5.10.3
lego_checksum=h1:qGdwD9ORlBTNAtvYXsi4Bf9PQqSTSNkd+n1RATtYjic=
lego_tags=lego_dnslight

# Removes the provider for S3 and the library for coloured logs from the module's copy in the working directory. No build tag leaves them out.
prepare_lego() {
  sed -i -E -e '\,/providers/http/s3"$,d' \
    -e 's/s3\.NewHTTPProvider\(.*/challenge.Provider(nil), fmt.Errorf("this build of lego has no such provider")/' \
    cmd/setup_challenges.go cmd/internal/root/process_challenges.go
  sed -i -E -e '/(slogor|go-isatty)"$/d' \
    -e '/slogor\.OptionFn/,/slogor\.NewHandler/c logger = slog.New(slog.NewTextHandler(os.Stdout, &slog.HandlerOptions{Level: level}))' cmd/logger.go
}

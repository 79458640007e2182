# Sends each new payment to a webhook as a CloudEvent.
kind: subscription
name: mails
topic: orders
types: [OrderPaid]
retry: {attempts: 5, at_least: 1m}
on_error: park                                # park the failing stream and continue with the others
to:
  http:
    url: https://mail.example/paid
    headers:
      Authorization: {secret: mail-token}     # the complete header value, "Bearer …"
    sign: {secret: mail-signature}

"""Creates certificates with openssl: an authority for the test, and certificates for members and clients."""
import os
import subprocess

NEW = ["openssl", "req", "-x509", "-newkey", "ec", "-pkeyopt", "ec_paramgen_curve:prime256v1", "-nodes", "-days", "2"]


def make_authority(folder, days=2):
    """Creates ca.crt and ca.key."""
    os.makedirs(folder, exist_ok=True)
    path = os.path.join(folder, "ca")
    subprocess.run([*NEW[:-1], str(days), "-subj", "/CN=the test's authority", "-keyout", path + ".key", "-out", path + ".crt",
                    "-addext", "keyUsage=critical,keyCertSign,cRLSign"], check=True, capture_output=True)


def issue(folder, name, addresses=(), hosts=(), days=2):
    """Creates NAME.crt and NAME.key, signed by the folder's authority, for servers on these addresses and for clients."""
    path, authority = os.path.join(folder, name), os.path.join(folder, "ca")
    listed = ["IP:" + address for address in addresses] + ["DNS:" + host for host in hosts]
    names = ["-addext", "subjectAltName=" + ",".join(listed)] if listed else []
    subprocess.run([*NEW[:-1], str(days), "-subj", f"/CN={name}", "-keyout", path + ".key", "-out", path + ".crt", "-CA", authority + ".crt", "-CAkey", authority + ".key",
                    *names, "-addext", "extendedKeyUsage=serverAuth,clientAuth", "-addext", "basicConstraints=critical,CA:FALSE"],
                   check=True, capture_output=True)


def peer_tls(folder):
    """Returns the flags that make members on the loopback interface use TLS and require each other's certificates."""
    make_authority(folder)
    issue(folder, "peer", ["127.0.0.1"])
    return [f"--peer-cert-file={folder}/peer.crt", f"--peer-key-file={folder}/peer.key", f"--peer-trusted-ca-file={folder}/ca.crt", "--peer-client-cert-auth"]

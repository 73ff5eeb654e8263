import subprocess


def remove_node(name):
    subprocess.run(["microk8s", "kubectl", "delete", "node", name], check=True)
